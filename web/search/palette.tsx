export const Palette = (_: { onClose: () => void }) => null;
export const usePaletteShortcut = (_: object) => null;
