#include "engine/session/peer_proof.h"

#include <gtest/gtest.h>

#include "engine/base/sha256.h"

namespace norn {
namespace {

class PeerProof : public ::testing::Test {
 protected:
  std::optional<size_t> Find(const std::string& proof, LoginSide side = LoginSide::kConnects) {
    const std::string_view proofs[] = {proof};
    return FindProvenSecret(keys_, terms_, side, proofs);
  }

  NodeKeys keys_ = {.cluster = "name", .secrets = {"new", "old"}};
  LoginTerms terms_ = {.kind = LinkKind::kQuery,
                       .from = std::string(kLoginIdBytes, 'a'),
                       .to = std::string(kLoginIdBytes, 'b'),
                       .from_nonce = std::string(kLoginNonceBytes, '1'),
                       .to_nonce = std::string(kLoginNonceBytes, '2')};
};

TEST_F(PeerProof, IsTheHmacOfRfc4231) {
  EXPECT_EQ(HmacSha256Hex("Jefe", "what do ya want for nothing?"),
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
}

TEST_F(PeerProof, EitherSecretFitsAndNoOther) {
  EXPECT_EQ(Find(LoginProof("new", "name", terms_, LoginSide::kConnects)), 0u);
  EXPECT_EQ(Find(LoginProof("old", "name", terms_, LoginSide::kConnects)), 1u);
  EXPECT_FALSE(Find(LoginProof("other", "name", terms_, LoginSide::kConnects)));
  EXPECT_FALSE(Find(LoginProof("new", "other", terms_, LoginSide::kConnects)));
  EXPECT_FALSE(Find(""));
}

TEST_F(PeerProof, CannotBeReflected) {
  EXPECT_FALSE(Find(OfferProofs(keys_, terms_).at(0), LoginSide::kAccepts));
}

TEST_F(PeerProof, HoldsForNoOtherLogin) {
  std::vector<LoginTerms> others(6, terms_);
  others[0].kind = LinkKind::kEndpoint;
  others[1].from[0] = 'c';
  others[2].to[0] = 'c';
  others[3].from_nonce[0] = '3';
  others[4].to_nonce[0] = '3';
  std::swap(others[5].from, others[5].to);
  for (const LoginTerms& other : others) EXPECT_FALSE(Find(OfferProofs(keys_, other).at(0)));
}

TEST_F(PeerProof, ASessionIsANodeOnlyAfterItsProofAndWithAllRights) {
  Session session;
  session.LogIn(nullptr);
  EXPECT_EQ(PeerOf(session), nullptr);
  session.peer_link = std::make_shared<PeerLink>(PeerLink{.terms = terms_});
  EXPECT_EQ(PeerOf(session), nullptr);
  session.peer_link->state = PeerLink::State::kProven;
  EXPECT_EQ(PeerOf(session), session.peer_link.get());
  session.LogOut(nullptr);
  EXPECT_EQ(PeerOf(session), nullptr);
}

}  // namespace
}  // namespace norn
