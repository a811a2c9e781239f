import "@mantine/core/styles.css";
import "./app/global.css";

import { MantineProvider } from "@mantine/core";
import { createRoot } from "react-dom/client";

import { Frame } from "./app/Frame";
import { Pages } from "./app/Pages";
import { SessionGate } from "./app/SessionGate";
import { cssVariables, theme } from "./app/theme";

createRoot(document.getElementById("root")!).render(
  <MantineProvider theme={theme} cssVariablesResolver={cssVariables} defaultColorScheme="auto">
    <SessionGate>
      <Frame>
        <Pages />
      </Frame>
    </SessionGate>
  </MantineProvider>,
);
