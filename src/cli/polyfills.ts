// Polyfills for the features that the sources use and that the oldest supported Node does not have.
import 'core-js/es/index.js';
import 'core-js/actual/url/parse.js';
