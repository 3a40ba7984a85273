/** The fields of an `Up` request that decide about proxy labels that covey cannot apply. */
export interface LabelChoices {
  protect: readonly string[];
  ignoreLabels: readonly string[];
}

export const NO_LABEL_CHOICES: LabelChoices = { protect: [], ignoreLabels: [] };

/** Returns the request fields and the CLI flags for the choices. */
export const labelOptions = (choices: LabelChoices): { fields: LabelChoices; flags: string[] } => ({
  fields: choices,
  flags: [
    ...choices.protect.flatMap((site) => ['--protect', site]),
    ...choices.ignoreLabels.flatMap((label) => ['--ignore-label', label]),
  ],
});
