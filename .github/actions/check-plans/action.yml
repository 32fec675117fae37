name: Check Baton plans
description: Runs `baton plan check --strict`, and comments on the pull request with the findings and the changes.

inputs:
  files:
    description: Git path patterns of the plans, templates, triggers, notifications and drills, one per line.
    required: true
  version:
    description: The release to download, such as v0.8.0, if `baton` is not in PATH. Defaults to the tag of this action.
  token:
    description: A token that may comment on pull requests.
    default: ${{ github.token }}

runs:
  using: composite
  steps:
    - run: '"$GITHUB_ACTION_PATH/install"'
      shell: bash
      env:
        REPOSITORY: ${{ github.action_repository }}
        TAG: ${{ inputs.version || github.action_ref }}
    - run: '"$GITHUB_ACTION_PATH/check"'
      shell: bash
      env:
        FILES: ${{ inputs.files }}
        TOKEN: ${{ inputs.token }}
        BASE: ${{ github.event.pull_request.base.sha }}
        PULL_REQUEST: ${{ github.event.pull_request.number }}
