# Shoal setup. Everything here is optional: with a network cable, just start the board and
# open http://shoal.local.
#
# Type a value after a colon, save the file and start the board. The board stores the values
# and erases them from this file. An empty value keeps its setting, and "none" (without the
# quotes) removes it. The result appears in shoal-setup-log.txt, and mistakes in
# shoal-setup-errors.txt.

# The Wi-Fi network to join. The country is a code such as US, GB or FR.
wifi_name:
wifi_password:
wifi_country:

# The password of the user root, at least 8 characters. This also replaces a forgotten one.
# Without it, the first visitor from the local network chooses the password.
admin_password:

# The board's name. With "studio", its address is http://studio.local.
name:

# A static address such as 192.168.1.10/24, or dhcp. Separate DNS servers with commas.
address:
gateway:
dns:

# The board's own Wi-Fi network: auto (while it has no other network), always or off.
# By default it has the board's name. Without a password, it opens only until the board is set up.
# A Raspberry Pi serves 7 to 10 devices.
access_point:
access_point_name:
access_point_password:

# To join a cluster, paste a token from Admin > System > Servers. The address, such as
# 192.168.1.11:4433, is needed only if the cluster is on another network.
join_token:
join_address:

# To lend this board to another instance as a relay, paste its invitation. The upload limit is
# in Mbit/s, and 10 by default.
relay_invitation:
relay_upload_limit:

# A public key turns SSH on, for the user root. Repeat the line for more keys.
ssh_key:

# Keep recordings on a USB disk. "format" ERASES the one USB disk that is connected.
# "use" takes a disk that Shoal has formatted before.
usb_disk:

# "yes" ERASES all accounts, videos and settings on the card, and the backups on its USB disk.
# It then applies the values above. In a cluster, drain and remove the board first.
factory_reset:
