/** The programs that read the data of an import on the old host. `cat` keeps their container running. */
export const DATA_COPY_PROGRAMS = ['cat', 'find', 'rsync', 'sync'] as const;

/**
 * A shell script that prints a tar archive of the programs in its arguments and of their shared
 * libraries. `docker import` turns the archive into an image in which these programs run.
 */
export const PROGRAM_ARCHIVE_SCRIPT = `set -e
programs=$(for name; do command -v "$name" || { echo "$name is not installed." >&2; exit 127; }; done)
libraries=$(for program in $programs; do ldd "$program" 2> /dev/null | grep -o '/[^ ]*' || true; done)
tar -chf - -C / $(printf '%s\\n' $programs $libraries | sed 's|^/||' | sort -u)`;
