user: ENC[AES256_GCM,data:8QZwwv3WpCg=,iv:6Z+C78VBh8Peg0GJERWkdAStIG9nI+lphi7E503hRP8=,tag:kORFrZ5L0jPKNbblSkoGww==,type:str]
password: ENC[AES256_GCM,data:Iwqoc79veMmVezV9QKsozQ==,iv:sjuIBZRYBVmVNg1TkoZRrJ3dbf9d1X/MuT0O44P17dM=,tag:u/h6YamoKqn6uadSCr/lAw==,type:str]
sops:
    age:
        - enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBzUjQzU3U1Z21WdnBESHZl
            TlBBNmYwWDBCN3lBRGhGdGY1Vi9sOFMwd1dRCndlR2VnUmJvQ2tGMGZJMXBURkxi
            NDhjUnBIZHpqc3JwMFZ4bU5tbVRobFkKLS0tIEJlQkZuWWRTeWlzazVtY2ppd3NV
            cnU5c2owWWkvRDZncVgyb0REWSszdTQK6liUJN4NV758e5AuBwIUKAHHMH0xg9Gt
            MULiFoTsXx1M71CPpkVOycR3ru0hdBEn9eQkUbmaISMNo8FhL9j5MA==
            -----END AGE ENCRYPTED FILE-----
          recipient: age16h84q98f77nxs85w3gu69z79j4g95gadmlupct2ardgcfaf0nc6snt596t
    lastmodified: "2026-12-30T09:35:40Z"
    mac: ENC[AES256_GCM,data:z5vLauLxvs2GyYhg1YEup6GJbp8G3UzmS68x31G4q2oOJe6l++HsrLTYH8kjuKNQAtRbLWQF7mHzQqa9DbP6DSZV0KYFW1LdsHfzZ8nhzTWUxTCZVrOzQqxfbfoHZ5Ez3zMil9w5pcUiQlPVnsd6ubX+d15ETZAHnacze6egaoE=,iv:KQ+9xIZToTyQvftKrlW35+HSoiEoyYUTLInta95UqJU=,tag:KwMN39Es+Vd2cHHtsOG01Q==,type:str]
    unencrypted_suffix: _unencrypted
    version: 3.13.1
