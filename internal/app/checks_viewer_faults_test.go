package app_test

var viewerFaults = []fault{}
