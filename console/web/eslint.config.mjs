import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import reactHooks from "eslint-plugin-react-hooks";
import typescript from "typescript-eslint";

const asText = "Users' text must stay text: render it with React, not as HTML.";

export default defineConfig({
  files: ["src/**/*.{ts,tsx}"],
  extends: [js.configs.recommended, typescript.configs.recommendedTypeChecked],
  languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
  plugins: { "react-hooks": reactHooks },
  rules: {
    "react-hooks/rules-of-hooks": "error",
    "react-hooks/exhaustive-deps": "error",
    eqeqeq: ["error", "smart"],
    "max-lines": ["error", 500],
    "max-lines-per-function": ["error", 60],
    "max-params": ["error", 5],
    "no-eval": "error",
    "no-restricted-syntax": [
      "error",
      { selector: "JSXAttribute[name.name=/^(dangerouslySetInnerHTML|srcDoc)$/]", message: asText },
      { selector: "Property[key.name='dangerouslySetInnerHTML']", message: asText },
      { selector: "MemberExpression[property.name=/^(innerHTML|insertAdjacentHTML)$/]", message: asText },
      { selector: "AssignmentExpression[left.property.name='outerHTML']", message: asText },
    ],
    "no-restricted-imports": [
      "error",
      {
        name: "wouter",
        importNames: ["useSearch", "useSearchParams"],
        message: "These decode the query twice. Use useQueryParams.",
      },
    ],
  },
});
