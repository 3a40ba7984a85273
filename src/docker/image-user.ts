export interface NumericUser {
  uid: number;
  gid: number;
}

const isId = (text: string): boolean => /^\d{1,9}$/.test(text);

/**
 * Returns the IDs with which Docker starts a container, or undefined if the user does not exist.
 * @param user `USER[:GROUP]`. A group's name selects the user's primary group.
 * @param readPasswd returns the text of the image's /etc/passwd
 */
export async function resolveContainerUser(
  user: string,
  readPasswd: () => Promise<string>,
): Promise<NumericUser | undefined> {
  const [name = '', group = ''] = user.split(':');
  if (['', '0', 'root'].includes(name)) return { uid: 0, gid: 0 };
  const accounts = (await readPasswd()).split('\n').map((line) => line.split(':'));
  const [, , uid = name, primary = '0'] =
    accounts.find((fields) => fields[0] === name || fields[2] === name) ?? [];
  const gid = isId(group) ? group : primary;
  return isId(uid) && isId(gid) ? { uid: Number(uid), gid: Number(gid) } : undefined;
}
