# U-Boot script that chooses a slot. Updates do not replace it, so it must suit every release.
#
# The state is a U-Boot environment of one sector, so that a power cut cannot tear it. RAUC writes
# it through /etc/fw_env.config. BOOT_x_LEFT is 9 for a good slot, 0 for a bad one, and otherwise
# the attempts that remain of its trial. Only a trial counts attempts, because repeated power cuts
# must not start an old release on migrated data.

setenv BOOT_ORDER "A B"
setenv BOOT_A_LEFT 9
setenv BOOT_B_LEFT 9
${devtype} dev ${devnum}
${devtype} read ${kernel_addr_r} 0x800 1
env import -c ${kernel_addr_r} 0x200 BOOT_ORDER BOOT_A_LEFT BOOT_B_LEFT MACHINE_ID

setenv identity
if test -n "${MACHINE_ID}"; then
	setenv identity systemd.machine_id=${MACHINE_ID}
fi

for slot in ${BOOT_ORDER}; do
	if test ${slot} = A; then
		setenv rootpart 2
		setenv left ${BOOT_A_LEFT}
	else
		setenv rootpart 3
		setenv left ${BOOT_B_LEFT}
	fi

	if test ${left} != 0; then
		setenv trial
		if test ${left} != 9; then
			setenv trial shoal.trial=1
			setexpr BOOT_${slot}_LEFT ${left} - 1
			env export -c -s 0x200 ${kernel_addr_r} BOOT_ORDER BOOT_A_LEFT BOOT_B_LEFT MACHINE_ID
			${devtype} write ${kernel_addr_r} 0x800 1
		fi

		echo "Shoal: starting slot ${slot} ${trial}"
		setenv from ${devtype} ${devnum}:${rootpart}
		part uuid ${from} rootuuid
		if load ${from} ${kernel_addr_r} /boot/slot.env; then
			env import -t ${kernel_addr_r} ${filesize} slotargs
			setenv bootargs root=PARTUUID=${rootuuid} rauc.slot=${slot} ${trial} ${identity} ${slotargs}
			load ${from} ${kernel_addr_r} /boot/vmlinuz && load ${from} ${ramdisk_addr_r} /boot/initrd.img && booti ${kernel_addr_r} ${ramdisk_addr_r}:${filesize} ${fdt_addr}
		fi

		echo "Shoal: slot ${slot} cannot start"
		if test -n "${trial}"; then
			reset
		fi
	fi
done

echo "Shoal: no slot can start; flash the card again"
sleep 30
reset
