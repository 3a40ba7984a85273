# Starts one command at a time for the peer. See launcher.ts.
#
# 1. The request is a line: "stdin" or "stdout" for the end that the peer streams, the added variables separated by
#    commas, and the words of the command. Variables and words are in hex.
#    The response has the command's process ID, and the path at which the peer opens the pipe.
# 2. The request is an empty line, once the peer has opened the pipe.
#    The response has the command's wait status, and the end of its error output in hex.
use strict;

my ($SET_PIPE_SIZE, $PIPE_BYTES) = (1031, 1024 * 1024);
my $MAX_ERROR_BYTES = 16384;

$| = 1;
while (my $line = <STDIN>) {
  my ($streamed, $variables, @words) = split / /, $line =~ s/\n//r;
  my @command = map { pack 'H*', $_ } @words;
  pipe my $reader, my $writer and pipe my $errors, my $error_writer or die "Cannot create a pipe: $!\n";
  # The default size also works, but slows down a large transfer.
  fcntl $writer, $SET_PIPE_SIZE, $PIPE_BYTES;
  my ($commands_end, $peers_end) = $streamed eq 'stdin' ? ($reader, $writer) : ($writer, $reader);
  my $pid = fork // die "Cannot start a process: $!\n";
  if ($pid == 0) {
    %ENV = (%ENV, map { split /=/, pack('H*', $_), 2 } split /,/, $variables);
    open STDERR, '>&', $error_writer;
    open my $null, '+<', '/dev/null' or die "Cannot open /dev/null: $!\n";
    open STDIN, '<&', $streamed eq 'stdin' ? $commands_end : $null or die "Cannot redirect the input: $!\n";
    open STDOUT, '>&', $streamed eq 'stdout' ? $commands_end : $null or die "Cannot redirect the output: $!\n";
    exec { $command[0] } @command or die "Cannot start $command[0]: $!\n";
  }
  close $_ for $commands_end, $error_writer;
  print "$pid /proc/$$/fd/", fileno $peers_end, "\n";
  kill 'KILL', $pid if !defined <STDIN>;
  close $peers_end;
  my $output = '';
  $output = substr $output . $_, -$MAX_ERROR_BYTES while sysread $errors, $_, $MAX_ERROR_BYTES;
  waitpid $pid, 0;
  print "$? ", unpack('H*', $output), "\n";
}
