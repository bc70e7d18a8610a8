package app_test

var outgoingFaults = []fault{}
