# The recipients of new SOPS files. The first rule that matches a file's path applies.
creation_rules:
  # This is the public key of example-only.key. Replace it before you encrypt a real secret.
  - path_regex: \.sops\.[^./]+$
    age:
      - age16h84q98f77nxs85w3gu69z79j4g95gadmlupct2ardgcfaf0nc6snt596t
