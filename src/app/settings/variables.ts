/** A variable of an app with its value. Values exist only in memory and in encrypted form. */
export interface AppVariable {
  name: string;
  value: string;
  /** The env file that it came from, relative to the root of the source. Empty if set by name. */
  file: string;
}
