/* Flushes the files that Fortran code has open, in each libgfortran that is loaded. */
#ifndef TRM_WORKERS_TASK_FORTRAN_UNITS_H
#define TRM_WORKERS_TASK_FORTRAN_UNITS_H

/* Ignores errors. Without libgfortran it makes no system call. Units from NEWUNIT need gfortran 8 or later.
 */
void trm_fortran_units_flush(void);

#endif
