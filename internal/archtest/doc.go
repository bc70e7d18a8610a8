// Package archtest contains tests for the project rules that the compiler does not enforce: the
// import rules, the list of modules in the binary, and a doc comment on every package. It also
// checks that the ARM binaries start.
package archtest
