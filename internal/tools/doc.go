// Package tools holds the scripts that the Makefile runs, and their tests.
package tools
