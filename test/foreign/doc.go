// Package foreign installs the programs that tests need from PyPI and conda-forge. Each is installed
// once, into the user's cache directory.
package foreign
