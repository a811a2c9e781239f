import { createTheme, type CSSVariablesResolver, v8CssVariablesResolver } from "@mantine/core";

export const theme = createTheme({
  primaryColor: "blue",
  primaryShade: 8,
  defaultRadius: "sm",
  respectReducedMotion: true,
  black: "#1b2430",
  fontFamily: '-apple-system, "Segoe UI", Roboto, "Noto Sans", "Liberation Sans", Arial, sans-serif',
  fontFamilyMonospace: 'ui-monospace, SFMono-Regular, Menlo, Consolas, "Liberation Mono", monospace',
  fontSizes: { xs: "0.75rem", sm: "0.875rem", md: "0.875rem", lg: "1.0625rem", xl: "1.25rem" },
  fontWeights: { medium: "500" },
  radius: { sm: "6px", md: "8px" },
  headings: {
    fontWeight: "600",
    sizes: { h2: { fontSize: "1rem" }, h3: { fontSize: "0.875rem" }, h4: { fontSize: "0.875rem" } },
  },
  colors: {
    dark: [
      "#dde3ea",
      "#c0c8d2",
      "#a0abb8",
      "#7d8998",
      "#3a4452",
      "#2d3642",
      "#232b35",
      "#1a2029",
      "#12171e",
      "#0c1015",
    ],
  },
  components: {
    Alert: { styles: { body: { gap: 2 }, icon: { marginInlineEnd: 10 } } },
    Checkbox: { defaultProps: { radius: 3 } },
    Modal: { defaultProps: { closeButtonProps: { "aria-label": "Close" } } },
    Drawer: { defaultProps: { closeButtonProps: { "aria-label": "Close" } } },
    // The placeholder that Mantine focuses is not a menu item, which assistive technology rejects.
    Menu: { defaultProps: { withInitialFocusPlaceholder: false, withinPortal: true } },
  },
});

// Mantine's own shades miss the contrast of 4.5:1 that WCAG AA asks of text.
// Each row: text on light, text on dark, fill under white text, that fill when hovered.
const shades = {
  blue: ["#125c9a", "#7cc0f5", "#1565a8", "#11548c"],
  red: ["#b42323", "#ffa3a3", "#c92a2a", "#ab2222"],
  green: ["#1c6b30", "#7fdc92", "#237a37", "#1c652d"],
  teal: ["#066649", "#63e6be", "#087f5b", "#066649"],
  yellow: ["#7d5200", "#ffd866", "#8f5f00", "#774f00"],
  orange: ["#a33a08", "#ffc078", "#b8430a", "#9c3808"],
  gray: ["#454f5b", "#c8d0d9", "#56606c", "#454f5b"],
} as const;

function readableColors(scheme: "light" | "dark"): Record<string, string> {
  return Object.fromEntries(
    Object.entries(shades).flatMap(([name, [onLight, onDark, fill, hovered]]) => {
      const text = scheme === "light" ? onLight : onDark;
      const values = { text, "light-color": text, outline: text, filled: fill, "filled-hover": hovered };
      return Object.entries(values).map(([role, value]) => [`--mantine-color-${name}-${role}`, value]);
    }),
  );
}

// The shades above are chosen for the translucent tints of `v8CssVariablesResolver`.
export const cssVariables: CSSVariablesResolver = (merged) => ({
  variables: {},
  light: {
    ...v8CssVariablesResolver(merged).light,
    ...readableColors("light"),
    // Translucent tints look muddy on the grey page.
    "--mantine-color-blue-light": "#e1effb",
    "--mantine-color-green-light": "#e3f6e7",
    "--mantine-color-yellow-light": "#fff3cd",
    "--mantine-color-red-light": "#fde8e8",
    "--mantine-color-gray-light": "#eaeef2",
    "--mantine-color-dimmed": "#58636f",
    "--mantine-color-placeholder": "#6b7581",
    "--mantine-color-anchor": shades.blue[0],
    "--mantine-color-error": shades.red[0],
    "--firn-page": "#f5f7fa",
    "--firn-border": "#dfe4ea",
    "--firn-info": "#2b83cf",
    "--firn-second": "#d9730d",
    "--firn-third": "#8a5cd6",
    "--firn-good": "#2f9e44",
    "--firn-warning": "#d98a00",
    "--firn-bad": "#e03131",
    "--firn-neutral": "#868e96",
  },
  dark: {
    ...v8CssVariablesResolver(merged).dark,
    ...readableColors("dark"),
    "--mantine-color-dimmed": "#a0abb8",
    "--mantine-color-placeholder": "#909ba9",
    "--mantine-color-anchor": shades.blue[1],
    "--mantine-color-error": shades.red[1],
    "--firn-page": "#12171e",
    "--firn-border": "#2d3642",
    "--firn-info": "#56a8ea",
    "--firn-second": "#f5a353",
    "--firn-third": "#b197fc",
    "--firn-good": "#51cf66",
    "--firn-warning": "#fcc419",
    "--firn-bad": "#ff6b6b",
    "--firn-neutral": "#7d8998",
  },
});
