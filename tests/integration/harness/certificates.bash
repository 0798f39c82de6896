# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# backdate CA_CERT CA_KEY FILE...: issues the first certificate in each file again, valid since 2020, so that one that
# was issued for a few days is near the end of a long lifetime. Its key must be beside it.
# Leaves temporary files in the current directory.
backdate() {
	local ca=$1 key=$2 file stem end
	shift 2
	printf '%s\n' '[own]' database=backdate.index serial=backdate.serial new_certs_dir=. default_md=sha256 \
		copy_extensions=copyall policy=any '[any]' commonName=supplied >backdate.cnf
	for file; do
		stem=${file%.crt}
		end=$(date -ud "$(openssl x509 -in "$file" -noout -enddate | cut -d= -f2)" +%y%m%d%H%M%SZ)
		: >backdate.index
		openssl x509 -in "$file" -noout -serial | cut -d= -f2 >backdate.serial
		openssl x509 -in "$file" -x509toreq -copy_extensions copyall -key "${stem%-client}.key" \
			-out backdate.csr
		expect_exit 0 openssl ca -config backdate.cnf -name own -batch -notext -preserveDN -cert "$ca" \
			-keyfile "$key" -startdate 200101000000Z -enddate "$end" -in backdate.csr -out backdate.crt
		sed '1,/END CERTIFICATE/d' "$file" >>backdate.crt
		mv backdate.crt "$file"
	done
}
