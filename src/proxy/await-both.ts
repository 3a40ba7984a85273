/**
 * Waits for both promises to settle, so that neither is still running when the caller handles the
 * other's error.
 * @throws the error of `one`, or else that of `other`
 */
export async function awaitBoth<One, Other>(one: Promise<One>, other: Promise<Other>): Promise<[One, Other]> {
  await Promise.allSettled([one, other]);
  return Promise.all([one, other]);
}
