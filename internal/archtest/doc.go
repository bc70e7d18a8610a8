// Package archtest contains tests for the project rules that the compiler does not enforce: the
// import rules, the list of modules in the binary, a doc comment on every package, the length of
// lines and the form of error tests. It also checks that the ARM binaries start.
package archtest
