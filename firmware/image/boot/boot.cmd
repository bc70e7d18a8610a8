# U-Boot script that chooses a slot. Updates do not replace it, so it must suit every release.
#
# The state is a U-Boot environment of one sector, so that a power cut cannot tear it. RAUC writes
# it through /etc/fw_env.config. BOOT_x_LEFT is 9 for a good slot, 0 for a bad one, and otherwise
# the attempts that remain of its trial. Only a trial counts attempts, because repeated power cuts
# must not start an old release on migrated data.

# The kernel needs a 2 MiB boundary. The same memory holds the state until the kernel is loaded.
setexpr kernel ${kernel_addr_r} + 0x1fffff
setexpr kernel ${kernel} / 0x200000
setexpr kernel ${kernel} * 0x200000
setexpr copy ${kernel} + 0x200

# The next sector holds a copy of the state, which replaces a damaged original. RAM survives a
# reboot, so it is cleared in case a read fails.
setenv BOOT_ORDER "A B"
setenv BOOT_A_LEFT 9
setenv BOOT_B_LEFT 9
mw.b ${kernel} 0 0x400
${devtype} dev ${devnum}
${devtype} read ${kernel} 0x800 1
${devtype} read ${copy} 0x801 1
if env import -c ${kernel} 0x200 BOOT_ORDER BOOT_A_LEFT BOOT_B_LEFT MACHINE_ID; then
	cmp.b ${kernel} ${copy} 0x200 || ${devtype} write ${kernel} 0x801 1
elif env import -c ${copy} 0x200 BOOT_ORDER BOOT_A_LEFT BOOT_B_LEFT MACHINE_ID; then
	echo "Shoal: restoring the boot state from its copy"
	${devtype} write ${copy} 0x800 1
fi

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
			env export -c -s 0x200 ${kernel} BOOT_ORDER BOOT_A_LEFT BOOT_B_LEFT MACHINE_ID
			${devtype} write ${kernel} 0x800 1
			${devtype} write ${kernel} 0x801 1
		fi

		echo "Shoal: starting slot ${slot} ${trial}"
		setenv from ${devtype} ${devnum}:${rootpart}
		part uuid ${from} rootuuid
		if load ${from} ${kernel} /boot/slot.env; then
			env import -t ${kernel} ${filesize} slotargs
			setenv bootargs root=PARTUUID=${rootuuid} rauc.slot=${slot} ${trial} ${identity} ${slotargs}
			if load ${from} ${kernel} /boot/vmlinuz; then
				# The initramfs follows the kernel, whose header gives its size in memory at offset 16.
				setexpr field ${kernel} + 0x10
				setexpr.l size *${field}
				setexpr initrd ${kernel} + ${size}
				load ${from} ${initrd} /boot/initrd.img && booti ${kernel} ${initrd}:${filesize} ${fdt_addr}
			fi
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
