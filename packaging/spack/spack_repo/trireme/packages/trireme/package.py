from spack_repo.builtin.build_systems.autotools import AutotoolsPackage

from spack.package import *


class Trireme(AutotoolsPackage):
    """Batch map and reduce in C over MPI ranks that may die: a master elected by Raft, a replicated job
    table, a compressed shuffle. A job is an MPI job; there are no daemons and no ports."""

    # The clone in which this recipe lies. In a repository of your site's, name the one that it builds from.
    git = "file://" + ancestor(__file__, 7)

    license("BSD-3-Clause")

    version("main", branch="main")

    variant("libisal", default=True, description="Read gzip inputs two to three times as fast as with zlib")
    variant("libdeflate", default=True, description="Compress two to three times as fast as with zlib alone")
    variant("libzstd", default=True, description="Read inputs in zstd")
    variant("liblzma", default=True, description="Read inputs in xz")
    variant("libbz2", default=True, description="Read inputs in bzip2")
    variant("hdf5", default=True, description="Read HDF5 and NetCDF-4")
    variant("netcdf", default=True, description="Read classic NetCDF")
    variant("parquet", default=False, description="Read Parquet")

    depends_on("c", type="build")
    depends_on("cxx", type="build", when="+parquet")
    depends_on("autoconf", type="build")
    depends_on("automake", type="build")
    depends_on("libtool", type="build")
    depends_on("m4", type="build")
    depends_on("pkgconfig", type="build")

    depends_on("mpi")
    depends_on("hwloc@2:")
    depends_on("zlib-api")
    depends_on("isa-l@2.30:", when="+libisal")
    depends_on("isa-l@2.32:", when="+libisal target=aarch64:")
    depends_on("libdeflate", when="+libdeflate")
    depends_on("zstd", when="+libzstd")
    depends_on("xz", when="+liblzma")
    depends_on("bzip2", when="+libbz2")
    depends_on("hdf5@1.10.3:", when="+hdf5")
    depends_on("netcdf-c@4.6:", when="+netcdf")
    depends_on("arrow@16: +parquet +snappy +zstd +zlib +lz4", when="+parquet")
    depends_on("cmocka", type="test")

    def autoreconf(self, spec, prefix):
        Executable("./autogen.sh")()

    def configure_args(self):
        return [
            f"CC={self.spec['mpi'].mpicc}",
            *self.with_or_without("libdeflate"),
            *self.with_or_without("libisal"),
            *self.with_or_without("libzstd"),
            *self.with_or_without("liblzma"),
            *self.with_or_without("libbz2"),
            *self.with_or_without("hdf5"),
            *self.with_or_without("netcdf"),
            *self.with_or_without("parquet"),
        ]
