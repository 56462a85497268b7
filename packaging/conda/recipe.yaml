# For rattler-build. `make conda` makes the tarball, and sets the two variables.
package:
  name: trireme
  version: ${{ env.get("TRIREME_VERSION") }}

source:
  path: ${{ env.get("TRIREME_TARBALL") }}

build:
  number: 0
  string: mpi_${{ mpi }}_py${{ python | version_to_buildstring }}_h${{ hash }}_0
  script:
    # conda's flags turn assertions off, but Trireme relies on them to stop before a wrong result.
    - export CPPFLAGS="$CPPFLAGS -UNDEBUG"
    - export CONFIG_SHELL=/bin/sh # libtool starts for every file, and is slow under bash
    - >-
      ./configure --prefix="$PREFIX" --disable-dependency-tracking --enable-werror
      MPI_CFLAGS="-I$PREFIX/include" MPI_LIBS=-lmpi PYTHON="$PYTHON"
      --with-{jansson,libdeflate,libisal,libzstd,liblzma,libbz2,hdf5,netcdf,parquet}="$PREFIX" --without-libhs
    - make -k -j "$CPU_COUNT"
    - make install
    - rm -r "$PREFIX/lib/libtrireme.la" "$PREFIX/lib/trireme/links" # the libraries are beside ours

requirements:
  build:
    - ${{ compiler("c") }}
    - ${{ compiler("cxx") }}
    - ${{ stdlib("c") }}
    - make
    - pkg-config
  host:
    - ${{ mpi }}
    - libhwloc
    - libxml2-devel # hwloc.pc names it
    - zlib
    - jansson
    - libdeflate
    - isa-l
    - zstd
    - liblzma-devel
    - bzip2
    - hdf5 * nompi_*
    - libnetcdf * nompi_*
    - libparquet
    - libarrow * *cpu
    - python
  run:
    - ${{ mpi }}
    - isa-l
    - python
    - cloudpickle
    - pkg-config # to compile kernels

tests:
  - script:
      - echo 'to be or not to be' >verse
      - trireme run wordcount verse -o counts.parquet
      - trireme run convert counts.parquet -o - | grep -x be,2
      - test -e "$PREFIX/lib/trireme/formats/hdf5.so" -a -e "$PREFIX/lib/trireme/formats/netcdf.so"
      - python -c 'import trireme; assert trireme.map(abs, [-1]) == [1]'

about:
  summary: Batch map and reduce in C over MPI ranks that may die
  license: BSD-3-Clause
  license_file: LICENSE
