//go:build !linux

package app_test

var rootFaults []fault
