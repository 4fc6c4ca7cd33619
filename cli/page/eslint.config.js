// The linter's rules for new JavaScript. .ci/javascript runs it from the root of the repository.
import js from '@eslint/js'
import globals from 'globals'

/** @type {import('eslint').Linter.Config[]} */
export default [
  js.configs.recommended,
  { languageOptions: { globals: { ...globals.browser, ...globals.node } } }
]
