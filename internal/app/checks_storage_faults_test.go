package app_test

var storageFaults = []fault{}
