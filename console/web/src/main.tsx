import "@mantine/core/styles.css";
import "./app/global.css";

import { MantineProvider } from "@mantine/core";
import { createRoot } from "react-dom/client";
import { Router } from "wouter";

import { Frame } from "./app/Frame";
import { Pages } from "./app/Pages";
import { SessionGate } from "./app/SessionGate";
import { cssVariables, theme } from "./app/theme";
import { basePath } from "./shared";

// A visit that bypasses the proxy lacks the path.
if (!`${location.pathname}/`.startsWith(`${basePath}/`)) {
  history.replaceState(null, "", basePath + location.pathname + location.search + location.hash);
}

createRoot(document.getElementById("root")!).render(
  <MantineProvider theme={theme} cssVariablesResolver={cssVariables} defaultColorScheme="auto">
    <Router base={basePath}>
      <SessionGate>
        <Frame>
          <Pages />
        </Frame>
      </SessionGate>
    </Router>
  </MantineProvider>,
);
