// ESLint checks every script of the page, except those in .ci/unchecked.
import { readFileSync } from 'node:fs';
import js from '@eslint/js';
import { defineConfig, globalIgnores } from 'eslint/config';
import globals from 'globals';
import ts from 'typescript-eslint';

const unchecked = readFileSync(new URL('../../.ci/unchecked', import.meta.url), 'utf8').match(/(?<=^status\/web\/).+/gm) ?? [];

export default defineConfig(
  globalIgnores(['dist', ...unchecked]),
  js.configs.recommended,
  ts.configs.recommended,
  // Tests run in Node, and hand functions to the browser.
  { ignores: ['src/**'], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
  {
    files: ['src/**/*.{js,jsx,mjs,cjs}'],
    rules: { 'no-restricted-syntax': ['error', { selector: 'Program', message: 'tsc does not check JavaScript: make this a .ts or .tsx file.' }] },
  },
  { files: ['**/*.jsx'], languageOptions: { parserOptions: { ecmaFeatures: { jsx: true } } } },
);
