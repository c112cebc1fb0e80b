'use strict';

module.exports = [
  require('@eslint/js').configs.recommended,
  {
    languageOptions: { sourceType: 'commonjs' },
    // `tsc` finds undefined names, and knows the globals of Node.js.
    rules: { 'no-undef': 'off', 'max-len': ['error', 120], eqeqeq: 'error', 'prefer-const': 'error' },
  },
  // The scripts of the page share one scope.
  { files: ['**/view/page/*.js'], languageOptions: { sourceType: 'script' } },
];
