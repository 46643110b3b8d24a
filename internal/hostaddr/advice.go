package hostaddr

import "fmt"

// Advice returns the hint for an error about a host without a private address. It names the setting
// for the advertised address, and suggests a public address if the host has one.
func Advice(setting string) string {
	public, _ := Public()
	for _, addr := range public {
		if addr.IsGlobalUnicast() {
			return fmt.Sprintf("this host has the public address %v: to use it, set %s to it, and encrypt with a key", addr, setting)
		}
	}
	return fmt.Sprintf("set %s to where others reach this node", setting)
}
