/** Saves a file as a download, whatever its type, so that the browser never displays or runs it. */
export function saveFile(name: string, file: Blob): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  // The browser has read the file by then, and the URL would keep it in memory.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
