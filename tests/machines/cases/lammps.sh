# shellcheck shell=bash disable=SC2154,SC2016,SC2086
# A LAMMPS sweep keeps a trajectory for each record, although machines lose their power. The kernel is that of tests/libraries.

sweep="$mpirun run --unwatched=gate --strict --speculate off /opt/lammps/kernel.so cases -p 'gate=$at_gate' -o out"

# The real machine compiles. The guests get the libraries that they lack, and compute the reference themselves,
# because their processor may round differently.
prepare_sweep() {
    local place=$software/lammps source=$top/tests/libraries/lammps_melt.c library
    local flags=(-O2 -w -llammps '-Wl,--disable-new-dtags,-rpath,/opt/lammps')
    mkdir -p "$place"
    cc -DPLAIN "$source" "${flags[@]}" -o "$place/plain" || { say 'skipped: it needs liblammps-dev' && exit 77; }
    cc -fPIC -shared -I"$top/jobs" "$source" "${flags[@]}" -o "$place/kernel.so"
    for library in $(ldd "$place/plain" | awk '/=>/ && $1 !~ /^lib(c|m|mpi|open-pal|open-rte|hwloc)\.so/ { print $3 }'); do
        cp -Lu "$library" "$place"
    done
    cp "$top/tests/libraries/plain.sh" "$place"
    chmod -R a+rX "$place"
    for_each "$guests" mount_software
    on head 'mkdir gate; seq 3 6 >cases; . /opt/lammps/plain.sh; run_plainly /opt/lammps/plain'
}

# Each node then holds a task that is one block past its last save.
start_sweep() {
    start n1 "$sweep"
    await '[ "$(cat blocks.* 2>/dev/null | grep -c 5)" = 3 ]'
}

# ends_right BLOCKS-AGAIN
ends_right() {
    await '[ -e out/_SUCCESS ]'
    on_server ". /opt/lammps/plain.sh; equals_the_plain_program; [ \$(cat blocks.* | wc -l) = $((28 + $1)) ]"
}

case_one_node_loses_power() {
    prepare_sweep
    start_sweep
    power_off n3
    open_gate
    ends_right 1
}

case_all_lose_power() {
    prepare_sweep
    start_sweep
    on head sync # the ledger of blocks is not Trireme's
    power_off $guests
    power_on $guests
    open_gate
    start n1 "$sweep"
    ends_with 0
    ends_right 3
}
