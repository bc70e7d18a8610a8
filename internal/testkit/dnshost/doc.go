// Package dnshost runs the outside services that give a node a name and a certificate, on one host
// of a simulated network: a stand-in for deSEC's API, its name server, and Pebble.
package dnshost
