import hashlib
import pathlib

from spack_repo.builtin.build_systems.autotools import AutotoolsPackage

from spack.package import *

# The clone or unpacked tarball in which this recipe lies. In your site's repository, name the one to build from.
SOURCES = pathlib.Path(ancestor(__file__, 7))
TARBALL = SOURCES.parent / f"{SOURCES.name}.tar.xz"

# Each is a variant and an option of configure, with the package that provides it.
LIBRARIES = {
    "libdeflate": "libdeflate",
    "libisal": "isa-l",
    "liblzma": "xz",
    "libbz2": "bzip2",
    "libhs": "hyperscan",
    "hdf5": "hdf5",
    "netcdf": "netcdf-c",
    "parquet": "arrow",
}


class Trireme(AutotoolsPackage):
    """Batch map and reduce in C over MPI ranks that may die: a master elected by Raft, a replicated job
    table, a compressed shuffle. A job is an MPI job; there are no daemons."""

    license("BSD-3-Clause")

    if SOURCES.name.startswith("trireme-") and TARBALL.exists():
        # A tarball cannot contain its own checksum.
        url = TARBALL.as_uri()
        version(SOURCES.name.partition("-")[2], sha256=hashlib.sha256(TARBALL.read_bytes()).hexdigest())
    else:
        git = f"file://{SOURCES}"
        version("main", branch="main", preferred=True)
        version("0.6.0", commit="471a879f7cb445f5f49fb2025f0ab3f9dd5168c6")
        version("0.5.0", commit="fc462d3095b2f12ab8dc62dab977f9af62118536")
        version("0.4.0", commit="1c363f1e0f6760f9ed48b5f22d2dbdb742ddeb23")
        version("0.3.0", commit="d8e72e4d9079ed604667c361448b349354618f3e")
        for tool in ("autoconf", "automake", "libtool", "m4"):
            depends_on(tool, type="build")

    variant("libisal", default=True, description="Read gzip inputs two to three times as fast as with zlib")
    variant("libdeflate", default=True, description="Compress two to three times as fast as with zlib alone")
    variant("liblzma", default=True, description="Read inputs in xz")
    variant("libbz2", default=True, description="Read inputs in bzip2")
    variant("hdf5", default=True, description="Read HDF5 and NetCDF-4")
    variant("netcdf", default=True, description="Read classic NetCDF")
    variant("parquet", default=False, description="Read Parquet")
    variant("libhs", default=False, description="A faster grep, with a shared Hyperscan or Vectorscan")
    variant("python", default=True, description="Python and cloudpickle for the Python package")

    depends_on("c", type="build")
    depends_on("cxx", type="build", when="+parquet")
    depends_on("pkgconfig", type="build")
    conflicts("%gcc@:15", when="@0.7:", msg="Trireme needs GCC 16 or Clang 22")
    conflicts("%clang@:21", when="@0.7:", msg="Trireme needs GCC 16 or Clang 22")

    depends_on("mpi")
    depends_on("hwloc@2:")
    depends_on("zlib-api")
    depends_on("zstd@1.4:")
    depends_on("jansson@2.11:")
    depends_on("isa-l@2.30:", when="+libisal")
    depends_on("isa-l@2.32:", when="+libisal target=aarch64:")
    depends_on("libdeflate", when="+libdeflate")
    depends_on("xz", when="+liblzma")
    depends_on("bzip2", when="+libbz2")
    depends_on("hdf5@1.10.3:", when="+hdf5")
    depends_on("netcdf-c@4.6:", when="+netcdf")
    depends_on("arrow@25: +parquet +snappy +zstd +zlib +lz4", when="+parquet")
    depends_on("hyperscan@5.4:5", when="+libhs")
    depends_on("python@3.9:", type=("build", "run"), when="+python")
    depends_on("py-cloudpickle@2:", type=("build", "run"), when="+python")
    depends_on("cmocka", type="test")

    def autoreconf(self, spec, prefix):
        if not pathlib.Path("configure").exists():
            Executable("./autogen.sh")()

    def configure_args(self):
        args = [f"CC={self.spec['mpi'].mpicc}", f"--with-libzstd={self.spec['zstd'].prefix}"]
        args.append(f"--with-jansson={self.spec['jansson'].prefix}")
        for name, package in LIBRARIES.items():
            args += self.with_or_without(name, activation_value=lambda _: self.spec[package].prefix)
        if self.spec.satisfies("+python"):
            args.append(f"PYTHON={self.spec['python'].command.path}")
        return args

    def setup_run_environment(self, env):
        env.prepend_path("PYTHONPATH", self.prefix.lib.python3.join("site-packages"))
