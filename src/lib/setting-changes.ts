/** The difference in one setting of an app. Its texts contain no secret values. */
export interface SettingChange {
  key: string;
  added: string[];
  removed: string[];
  /** The items whose secret value has changed. */
  changed: string[];
}

/** Example: `domains: + shop.example.com, - old.example.com`. A `~` marks a changed secret. */
export function settingChangeText({ key, added, removed, changed }: SettingChange): string {
  const marked = (mark: string, items: string[]) => items.map((item) => `${mark} ${item}`);
  return `${key}: ${[...marked('-', removed), ...marked('+', added), ...marked('~', changed)].join(', ')}`;
}
