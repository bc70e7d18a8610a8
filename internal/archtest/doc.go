// Package archtest contains tests for the project rules that the compiler does not enforce: the
// import rules, the list of modules in the binary, a doc comment on every package, and that the
// binary for boards starts.
package archtest
